//! Carries bytes from one socket to another.
//!
//! Small messages go through a buffer. During a bulk transfer, such as a list, `splice(2)` moves the kernel's pages through a pipe, so that they are
//! not copied at all. A connection holds either one only while bytes are on their way, so an idle connection costs none.

use std::io;
use std::os::fd::OwnedFd;
use std::pin::pin;
use std::time::Duration;

use parking_lot::Mutex;
use rustix::pipe::{PipeFlags, SpliceFlags, pipe_with, splice};
use tokio::io::Interest;
use tokio::net::TcpStream;
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio::time::{Instant, sleep_until, timeout};

/// A direction that carries nothing for this long ends the connection: Kubernetes' limit for idle streams (exec, port-forward).
const IDLE_TIME: Duration = Duration::from_secs(4 * 60 * 60);

/// One read into a buffer.
const BUFFER: usize = 64 * 1024;

/// One read into a pipe, at most.
const SPLICED: usize = 256 * 1024;

/// A read of a whole TLS record or more is part of a bulk transfer.
const BULK: usize = 16 * 1024;

/// Buffers that are kept for the next read, not counting those in use.
const SPARE_BUFFERS: usize = 64;

/// Each pipe takes two file descriptors. When clients that do not read hold them all, the others use buffers.
const MAX_PIPES: usize = 32;

static BUFFERS: Mutex<Vec<Vec<u8>>> = Mutex::new(Vec::new());
static PIPES: Mutex<Vec<Pipe>> = Mutex::new(Vec::new());
static PIPE_PERMITS: Semaphore = Semaphore::const_new(MAX_PIPES);

/// Copies until the source ends, and then shuts the sink down.
pub(crate) async fn one_way(from: &TcpStream, to: &TcpStream, on_read: impl Fn(u64)) -> io::Result<()> {
    let mut last_read = Instant::now();
    // Moved only when it fires: setting a timer for each message would cost as much as copying it.
    let mut idle = pin!(sleep_until(last_read + IDLE_TIME));
    let mut is_bulk = false;
    loop {
        tokio::select! {
            biased;
            readable = from.readable() => readable?,
            () = &mut idle => {
                if last_read.elapsed() >= IDLE_TIME {
                    return Err(io::ErrorKind::TimedOut.into());
                }
                idle.as_mut().reset(last_read + IDLE_TIME);
                continue;
            }
        }
        let carried = match is_bulk.then(Pipe::take).flatten() {
            Some(pipe) => through_pipe(pipe, from, to, &on_read).await?,
            None => through_buffer(from, to, &on_read).await?,
        };
        match carried {
            None => continue,
            Some(0) => return socket2::SockRef::from(to).shutdown(std::net::Shutdown::Write),
            Some(length) => (last_read, is_bulk) = (Instant::now(), length >= BULK),
        }
        // tokio would let a bulk transfer keep the worker for 128 reads, and other clusters' requests wait for milliseconds.
        if is_bulk {
            tokio::task::yield_now().await;
        }
    }
}

/// Carries one read and returns its length: 0 at the end of the source, `None` if nothing was ready.
async fn through_buffer(from: &TcpStream, to: &TcpStream, on_read: &impl Fn(u64)) -> io::Result<Option<usize>> {
    let mut buffer = BUFFERS.lock().pop().unwrap_or_else(|| vec![0; BUFFER]);
    let length = read(from, &mut buffer)?;
    if let Some(length) = length {
        on_read(length as u64);
        write_all(from, to, length, |written| to.try_write(&buffer[written..length])).await?;
    }
    let mut spares = BUFFERS.lock();
    if spares.len() < SPARE_BUFFERS {
        spares.push(buffer);
    }
    Ok(length)
}

/// A read that does not fill the buffer has emptied the socket. Reporting that to tokio saves the system call that would find it empty.
fn read(from: &TcpStream, buffer: &mut [u8]) -> io::Result<Option<usize>> {
    let mut length = None;
    let result = from.try_io(Interest::READABLE, || {
        let read = rustix::io::read(from, &mut *buffer)?;
        length = Some(read);
        if 0 < read && read < buffer.len() { Err(io::ErrorKind::WouldBlock.into()) } else { Ok(()) }
    });
    unless_blocked(result).map(|_| length)
}

/// Like [`through_buffer`].
async fn through_pipe(pipe: Pipe, from: &TcpStream, to: &TcpStream, on_read: &impl Fn(u64)) -> io::Result<Option<usize>> {
    // The pipe is empty, so only the socket can block.
    let fill = || Ok(splice(from, None, &pipe.input, None, SPLICED, SpliceFlags::NONBLOCK)?);
    let length = unless_blocked(from.try_io(Interest::READABLE, fill))?;
    if let Some(length) = length {
        on_read(length as u64);
        let drain = |written| to.try_io(Interest::WRITABLE, || Ok(splice(&pipe.output, None, to, None, length - written, SpliceFlags::NONBLOCK)?));
        write_all(from, to, length, drain).await?;
    }
    // Only an empty pipe gets here. After an error or a cancellation it is closed, so its bytes never reach another connection.
    PIPES.lock().push(pipe);
    Ok(length)
}

/// Calls `write` with the number of bytes written so far, until that is `length`.
async fn write_all(from: &TcpStream, to: &TcpStream, length: usize, write: impl Fn(usize) -> io::Result<usize>) -> io::Result<()> {
    let mut written = 0;
    while written < length {
        match unless_blocked(write(written))? {
            Some(0) => return Err(io::ErrorKind::WriteZero.into()),
            Some(more) => written += more,
            None => wait_for_room(from, to).await?,
        }
    }
    Ok(())
}

/// Waits until `to` takes more bytes. It may pause for as long as `from` keeps the connection: replicas drop clients that stall for too long.
async fn wait_for_room(from: &TcpStream, to: &TcpStream) -> io::Result<()> {
    tokio::select! {
        biased;
        writable = timeout(IDLE_TIME, to.writable()) => writable?,
        _ = from.ready(Interest::ERROR) => Err(io::ErrorKind::ConnectionReset.into()),
    }
}

fn unless_blocked<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == io::ErrorKind::WouldBlock => Ok(None),
        result => result.map(Some),
    }
}

struct Pipe {
    input: OwnedFd,
    output: OwnedFd,
    _permit: SemaphorePermit<'static>,
}

impl Pipe {
    /// An empty pipe, unless all are in use or the process is out of file descriptors.
    fn take() -> Option<Self> {
        let spare = PIPES.lock().pop();
        spare.or_else(|| {
            let permit = PIPE_PERMITS.try_acquire().ok()?;
            let (output, input) = pipe_with(PipeFlags::CLOEXEC | PipeFlags::NONBLOCK).ok()?;
            Some(Self { input, output, _permit: permit })
        })
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpListener;

    use super::*;
    use crate::connection::tune;

    /// The endpoint's end of a connection, and its peer's.
    async fn pair() -> (TcpStream, TcpStream) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let peer = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        let (ours, _) = listener.accept().await.unwrap();
        tune(&ours);
        (ours, peer)
    }

    #[tokio::test]
    async fn a_client_that_does_not_read_stays_until_the_replica_resets_the_connection() {
        let (from, replica) = pair().await;
        let (mut to, _client) = pair().await;
        assert_eq!(socket2::SockRef::from(&to).tcp_user_timeout().unwrap(), None);
        while timeout(Duration::from_millis(100), to.write_all(&[0; BUFFER])).await.is_ok() {}
        socket2::SockRef::from(&replica).set_linger(Some(Duration::ZERO)).unwrap();
        drop(replica);
        // A late acknowledgement may still make some room.
        while timeout(Duration::from_secs(60), wait_for_room(&from, &to)).await.expect("the reset ends the wait").is_ok() {
            let _ = to.try_write(&[0; BUFFER]);
        }
    }

    /// Sends messages of these sizes through a connection, each made of bytes that depend on `seed`, and checks what arrives.
    async fn carry(seed: usize, sizes: &[usize]) {
        let ((from, mut replica), (to, mut client)) = (pair().await, pair().await);
        let sent: Vec<Vec<u8>> = sizes.iter().map(|size| (0..*size).map(|at| ((at + seed) % 251) as u8).collect()).collect();
        let counted = std::cell::Cell::new(0);
        let send = async {
            for message in &sent {
                replica.write_all(message).await.unwrap();
                tokio::task::yield_now().await;
            }
            replica.shutdown().await.unwrap();
        };
        let mut received = Vec::new();
        let (copied, (), read) =
            tokio::join!(one_way(&from, &to, |bytes| counted.set(counted.get() + bytes)), send, client.read_to_end(&mut received));
        copied.unwrap();
        assert_eq!(read.unwrap() as u64, counted.get());
        assert!(received == sent.concat());
    }

    #[tokio::test]
    async fn small_messages_and_bulk_transfers_arrive_whole_and_in_order() {
        carry(0, &[1, 300, BULK, 5, BUFFER, 3_000_000, 7, BUFFER + 1, 2]).await;
        assert!(PIPE_PERMITS.available_permits() < MAX_PIPES, "the bulk transfer used a pipe");
    }

    #[tokio::test]
    async fn bytes_left_in_a_pipe_never_reach_another_connection() {
        let ((from, mut replica), (to, _client)) = (pair().await, pair().await);
        let stall = async { while timeout(Duration::from_millis(100), replica.write_all(&[255; BUFFER])).await.is_ok() {} };
        tokio::select! {
            ended = one_way(&from, &to, |_| ()) => panic!("the copy ended: {ended:?}"),
            () = stall => {}
        }
        carry(1, &[2_000_000]).await;
    }
}
