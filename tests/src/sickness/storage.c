// Preloaded into the service's processes by storage.rs, which defines FOLDER and BUCKET. A fault lasts while FOLDER/faults has its file.
#define _GNU_SOURCE
#include <dirent.h>
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

// Above the 100 ms of WheelhouseDiskSlow.
#define SLOW_SYNC_MICROSECONDS 150000
#define THROTTLED_REQUEST_MICROSECONDS 250000
#define POLL_MICROSECONDS 20000

static int has_fault(const char *name, int pid) {
  char path[PATH_MAX];
  snprintf(path, sizeof path, "%s/faults/%s-%d", FOLDER, name, pid);
  return access(path, F_OK) == 0;
}

static int is_in_bucket(const char *path) { return strncmp(path, BUCKET, strlen(BUCKET)) == 0; }

// The bucket is a folder, but stands for another machine's disk.
static int is_on_own_disk(int fd) {
  char link[32], path[PATH_MAX] = "";
  snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
  return readlink(link, path, sizeof path - 1) > 0 && !is_in_bucket(path);
}

static int sync_with(long call, int fd) {
  while (has_fault("hung", getpid()) && is_on_own_disk(fd)) usleep(POLL_MICROSECONDS);
  if (has_fault("slow", getpid()) && is_on_own_disk(fd)) usleep(SLOW_SYNC_MICROSECONDS);
  return syscall(call, fd);
}

int fsync(int fd) { return sync_with(SYS_fsync, fd); }
int fdatasync(int fd) { return sync_with(SYS_fdatasync, fd); }

// Each request appends one byte to a file that all processes share.
static void count_request(const char *path) {
  if (!is_in_bucket(path)) return;
  int fd = syscall(SYS_openat, AT_FDCWD, FOLDER "/requests", O_WRONLY | O_APPEND | O_CLOEXEC);
  if (fd < 0) return;
  syscall(SYS_write, fd, ".", 1);
  close(fd);
}

int open64(const char *path, int flags, ...) {
  va_list rest;
  va_start(rest, flags);
  mode_t mode = (flags & O_CREAT) || (flags & O_TMPFILE) == O_TMPFILE ? va_arg(rest, mode_t) : 0;
  va_end(rest);
  count_request(path);
  if (is_in_bucket(path) && (flags & O_CREAT)) {
    if (has_fault("throttled", 0)) usleep(THROTTLED_REQUEST_MICROSECONDS);
    if (has_fault("refusing", 0)) return errno = EBUSY, -1;
  }
  return syscall(SYS_openat, AT_FDCWD, path, flags, mode);
}

DIR *opendir(const char *path) {
  DIR *(*next)(const char *) = dlsym(RTLD_NEXT, "opendir");
  count_request(path);
  return next(path);
}

int unlink(const char *path) {
  count_request(path);
  return syscall(SYS_unlinkat, AT_FDCWD, path, 0);
}
