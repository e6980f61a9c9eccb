// The program of every container, hook and probe. It sends each event of its life to the test,
// which learns the process ID from the datagram and reads everything else from /proc.
//
//   reporter NAME [OPTION...]
//
//   say=TEXT     sends TEXT and exits, as a hook or probe
//   code=N       the exit code, except after SIGTERM
//   once         exits when the test has looked at it, as an init container
//   stubborn     ignores SIGTERM
//   sickly       fails its HTTP probes after SIGUSR2, instead of exiting
//   listen=PORT  answers HTTP, and sends the head of each request
//   message=FILE writes a termination message
//   busy=FILE    computes and writes to FILE, in a second process
//   greedy       takes memory until it is killed
#include <fcntl.h>
#include <netinet/in.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

enum { MAX_SOURCES = 32, MAX_TEXT = 2048, SHUTDOWN_MICROSECONDS = 500000, ROUNDS_PER_WRITE = 10000000, MEBIBYTE = 1 << 20 };

static char **arguments;

static const char *after(const char *text, const char *prefix) {
    return strncmp(text, prefix, strlen(prefix)) ? NULL : text + strlen(prefix);
}

static const char *option(const char *prefix) {
    for (char **argument = arguments + 2; *argument; argument++)
        if (after(*argument, prefix)) return after(*argument, prefix);
    return NULL;
}

static void say(const char *event) {
    struct sockaddr_un test = {AF_UNIX, "/report/socket"};
    char text[2 * MAX_TEXT];
    snprintf(text, sizeof text, "%s %s", arguments[1], event);
    int sender = socket(AF_UNIX, SOCK_DGRAM, 0);
    sendto(sender, text, strlen(text), 0, (struct sockaddr *)&test, sizeof test);
    close(sender);
}

static int listen_on(int port) {
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(port)};
    int listener = socket(AF_INET, SOCK_STREAM, 0), on = 1;
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if (bind(listener, (struct sockaddr *)&address, sizeof address) || listen(listener, 16)) return -1;
    return listener;
}

static void answer(int listener, int is_sick) {
    char head[MAX_TEXT] = "";
    int client = accept(listener, NULL, NULL);
    if (read(client, head, sizeof head - 1) > 0) {
        if (after(head, "GET ")) say(head);
        const char *status = is_sick || after(head, "GET /fail") ? "500 Failed"
                             : after(head, "GET /moved")         ? "302 Found\r\nLocation: /here"
                                                                 : "200 OK";
        dprintf(client, "HTTP/1.1 %s\r\nContent-Length: 0\r\nConnection: close\r\n\r\n", status);
    }
    close(client);
}

// The test cannot read these through /proc, where the reader's namespaces count.
static void say_sysctls(void) {
    const char *names[] = {"kernel/hostname", "kernel/shm_rmid_forced", "net/ipv4/tcp_syncookies",
                           "net/ipv4/ip_unprivileged_port_start", NULL};
    char text[MAX_TEXT] = "sysctls", path[128];
    for (const char **name = names; *name; name++) {
        char value[128] = "";
        snprintf(path, sizeof path, "/proc/sys/%s", *name);
        if (read(open(path, O_RDONLY), value, sizeof value - 1) > 0)
            sprintf(text + strlen(text), "\r\n%s=%s", *name, strtok(value, "\n"));
    }
    say(text);
}

// Returns the exit code.
static int serve(int code) {
    sigset_t all;
    sigfillset(&all);
    sigprocmask(SIG_BLOCK, &all, NULL);
    struct pollfd sources[MAX_SOURCES] = {{signalfd(-1, &all, 0), POLLIN, 0}};
    int count = 1, is_sick = 0;
    for (char **argument = arguments + 2; *argument && count < MAX_SOURCES; argument++)
        if (after(*argument, "listen="))
            sources[count++] = (struct pollfd){listen_on(atoi(after(*argument, "listen="))), POLLIN, 0};
    say_sysctls();
    say("start");
    for (;;) {
        poll(sources, count, -1);
        for (int index = 1; index < count; index++)
            if (sources[index].revents) answer(sources[index].fd, is_sick);
        struct signalfd_siginfo received;
        if (!sources[0].revents || read(sources[0].fd, &received, sizeof received) < 0) continue;
        if (received.ssi_signo == SIGUSR1 && option("once")) return code;
        if (received.ssi_signo == SIGUSR2 && !option("sickly")) return code;
        is_sick |= received.ssi_signo == SIGUSR2;
        if (received.ssi_signo != SIGTERM) continue;
        say("SIGTERM");
        // Long enough to show whether the node waits for this exit before it signals a sidecar.
        if (!option("stubborn")) return usleep(SHUTDOWN_MICROSECONDS);
    }
}

static void work(const char *path) {
    int file = open(path, O_WRONLY | O_CREAT | O_SYNC, 0644);
    for (unsigned long round = 0;; round++)
        if (round % ROUNDS_PER_WRITE == 0) pwrite(file, &round, sizeof round, 0);
}

int main(int count, char **values) {
    if (count < 2) return 2;
    arguments = values;
    int code = option("code=") ? atoi(option("code=")) : 0;
    if (option("say=")) {
        say(option("say="));
        return code;
    }
    dprintf(STDOUT_FILENO, "first line\nsecond line\n");
    if (option("message=")) dprintf(open(option("message="), O_WRONLY), "last words\n");
    if (option("busy=") && !fork()) work(option("busy="));
    while (option("greedy")) memset(malloc(MEBIBYTE), 1, MEBIBYTE);
    code = serve(code);
    say("exit");
    return code;
}
