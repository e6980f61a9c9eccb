//! Passes listening sockets to the next process, so that a restart refuses no connection.
//!
//! ```text
//! old process ── pass_on ──▶ supervisor ──▶ new process: inherit, bind
//! ```
//!
//! Meanwhile the kernel completes new connections and queues them. The supervisor is systemd, whose file descriptor store (`sd_notify(3)`) needs
//! `FileDescriptorStoreMax=`, or a parent with a [`Keeper`]. Without one, the sockets close.
//!
//! Sockets are passed on only at a planned exit. After a crash the port refuses connections, so clients move to another machine at once.
//! Socket activation was not chosen: it would move each listen address from the program's flags into a second unit.

use std::collections::BTreeMap;
use std::io::{self, IoSlice, IoSliceMut};
use std::mem::MaybeUninit;
use std::net::{SocketAddr, TcpListener};
use std::os::fd::{AsFd, BorrowedFd, OwnedFd, RawFd};
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{self as unix, UnixDatagram};
use std::process::Command;

use parking_lot::Mutex;
use rustix::net::{
    RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags, SendAncillaryBuffer, SendAncillaryMessage, SendFlags, Shutdown, recvmsg, sendmsg, shutdown,
};
use rustix::process::{PidfdFlags, PidfdGetfdFlags, getpid, pidfd_getfd, pidfd_open};

/// Set if standard input is a [`Keeper`]'s socket.
const KEEPER_VARIABLE: &str = "WHEELHOUSE_HANDOVER";

/// The first descriptor that systemd passes.
const LISTEN_FDS_START: RawFd = 3;

/// Linux's limit of descriptors in one message.
const SOCKETS_PER_MESSAGE: usize = 253;

/// Connections that can wait for the next process. Linux lowers it to `net.core.somaxconn`.
const BACKLOG: i32 = 65_535;

const STORE: &[u8] = b"FDSTORE=1\nFDNAME=listener";
const REMOVE: &[u8] = b"FDSTOREREMOVE=1\nFDNAME=listener";

/// The listening sockets of a process. The default has no supervisor.
#[derive(Default)]
pub struct Handover {
    supervisor: Option<UnixDatagram>,
    sockets: Mutex<BTreeMap<SocketAddr, TcpListener>>,
}

impl Handover {
    /// Takes the previous process's sockets. Call it before anything that can fail, so that a failed start closes them.
    /// Call [`listen`](crate::shutdown::listen) first, or a SIGTERM during the start closes them too.
    pub fn inherit() -> Self {
        let inherited = if std::env::var_os(KEEPER_VARIABLE).is_some() {
            io::stdin().as_fd().try_clone_to_owned().map(|socket| Self::from_keeper(socket.into()))
        } else {
            std::env::var("NOTIFY_SOCKET").map_or_else(|_| Ok(Self::default()), |address| Self::from_systemd(&address))
        };
        inherited.unwrap_or_else(|error| {
            tracing::warn!(%error, "failed to inherit listening sockets");
            Self::default()
        })
    }

    /// The inherited socket of `address`, or else a new one. It stays open until it is closed or passed on here, too.
    pub fn bind(&self, address: SocketAddr) -> io::Result<tokio::net::TcpListener> {
        let mut sockets = self.sockets.lock();
        let socket = sockets.remove(&address).map_or_else(|| TcpListener::bind(address), Ok)?;
        rustix::net::listen(&socket, BACKLOG)?;
        socket.set_nonblocking(true)?;
        sockets.insert(socket.local_addr()?, socket.try_clone()?);
        tokio::net::TcpListener::from_std(socket)
    }

    /// Closes the sockets whose address is not wanted any more. Nothing may be accepting on them.
    pub fn retain(&self, is_wanted: impl Fn(SocketAddr) -> bool) {
        for (_, socket) in self.sockets.lock().extract_if(.., |address, _| !is_wanted(*address)) {
            // The descriptor that systemd passed stays open, so dropping this one is not enough. A socket that cannot be shut down is closed already.
            let _ = shutdown(socket, Shutdown::Read);
        }
    }

    /// Gives all sockets to the supervisor, if there is one. Call it just before the process stops accepting.
    pub fn pass_on(&self) {
        let sockets = std::mem::take(&mut *self.sockets.lock());
        let Some(supervisor) = &self.supervisor else { return };
        let descriptors: Vec<_> = sockets.values().map(AsFd::as_fd).collect();
        if let Err(error) = descriptors.chunks(SOCKETS_PER_MESSAGE).try_for_each(|some| store(supervisor, some)) {
            tracing::info!(%error, "closing the listening sockets, which the supervisor did not take");
        }
    }

    fn from_keeper(keeper: UnixDatagram) -> Self {
        let descriptors = std::iter::from_fn(|| receive(&keeper)).flatten().collect();
        Self::new(keeper, descriptors)
    }

    fn from_systemd(address: &str) -> io::Result<Self> {
        let address = address.strip_prefix('@').map_or_else(|| unix::SocketAddr::from_pathname(address), unix::SocketAddr::from_abstract_name)?;
        let systemd = UnixDatagram::unbound()?;
        systemd.connect_addr(&address)?;
        let number = |name: &str| std::env::var(name).ok()?.parse::<RawFd>().ok();
        let count = number("LISTEN_FDS").filter(|_| number("LISTEN_PID") == Some(getpid().as_raw_nonzero().get())).unwrap_or(0);
        if count > 0 {
            systemd.send(REMOVE)?;
        }
        // Adopting a descriptor by its number would need unsafe code. This duplicates it instead.
        let duplicate = |fd| pidfd_getfd(pidfd_open(getpid(), PidfdFlags::empty())?, fd, PidfdGetfdFlags::empty());
        let descriptors = (LISTEN_FDS_START..LISTEN_FDS_START + count).map(duplicate).collect::<Result<_, _>>()?;
        Ok(Self::new(systemd, descriptors))
    }

    fn new(supervisor: UnixDatagram, descriptors: Vec<OwnedFd>) -> Self {
        let sockets = descriptors.into_iter().map(TcpListener::from).filter_map(|socket| Some((socket.local_addr().ok()?, socket)));
        Self { supervisor: Some(supervisor), sockets: Mutex::new(sockets.collect()) }
    }
}

/// A parent's side: keeps a child's listening sockets open until it starts the child again. Dropping it closes them.
///
/// It is a socket pair. The sockets wait in the queue of one end, which becomes the next child's standard input.
pub struct Keeper([UnixDatagram; 2]);

impl Keeper {
    pub fn new() -> io::Result<Self> {
        UnixDatagram::pair().map(|ends| Self(ends.into()))
    }

    /// Prepares the command of the next child. Call it once for each start.
    pub fn attach(&mut self, command: &mut Command) -> io::Result<()> {
        command.stdin(OwnedFd::from(self.next_end()?)).env(KEEPER_VARIABLE, "stdin");
        Ok(())
    }

    fn next_end(&mut self) -> io::Result<UnixDatagram> {
        self.0.reverse();
        self.0[0].try_clone()
    }
}

fn store(supervisor: &UnixDatagram, descriptors: &[BorrowedFd<'_>]) -> io::Result<()> {
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(SOCKETS_PER_MESSAGE))];
    let mut control = SendAncillaryBuffer::new(&mut space);
    control.push(SendAncillaryMessage::ScmRights(descriptors));
    sendmsg(supervisor, &[IoSlice::new(STORE)], &mut control, SendFlags::DONTWAIT)?;
    Ok(())
}

/// The descriptors of the next message; `None` if no message waits.
fn receive(socket: &UnixDatagram) -> Option<Vec<OwnedFd>> {
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(SOCKETS_PER_MESSAGE))];
    let mut control = RecvAncillaryBuffer::new(&mut space);
    recvmsg(socket, &mut [IoSliceMut::new(&mut [0; STORE.len()])], &mut control, RecvFlags::DONTWAIT | RecvFlags::CMSG_CLOEXEC).ok()?;
    let descriptors = control.drain().filter_map(|message| if let RecvAncillaryMessage::ScmRights(fds) = message { Some(fds) } else { None });
    Some(descriptors.flatten().collect())
}

#[cfg(test)]
mod tests {
    use std::net::TcpStream;

    use super::*;

    /// Returns the address of a new socket, which only `handover` keeps open.
    fn listen(handover: &Handover) -> SocketAddr {
        handover.bind(([127, 0, 0, 1], 0).into()).unwrap().local_addr().unwrap()
    }

    fn is_open(address: SocketAddr) -> bool {
        TcpStream::connect(address).is_ok()
    }

    #[tokio::test]
    async fn a_connection_between_two_processes_waits_for_the_second() {
        let mut keeper = Keeper::new().unwrap();
        let mut process = Handover::from_keeper(keeper.next_end().unwrap());
        let addresses: Vec<_> = (0..=SOCKETS_PER_MESSAGE).map(|_| listen(&process)).collect();
        for _ in 0..3 {
            process.pass_on();
            drop(process);
            let client = TcpStream::connect(addresses[0]).unwrap();
            process = Handover::from_keeper(keeper.next_end().unwrap());
            assert_eq!(process.bind(addresses[0]).unwrap().accept().await.unwrap().1, client.local_addr().unwrap());
        }
        assert!(addresses.iter().copied().all(is_open));
        process.pass_on();
        drop((process, keeper));
        assert!(!is_open(addresses[0]));
    }

    #[tokio::test]
    async fn an_unwanted_socket_closes_although_another_descriptor_refers_to_it() {
        let handover = Handover::default();
        let (wanted, unwanted) = (listen(&handover), listen(&handover));
        let _other = handover.bind(unwanted).unwrap();
        handover.retain(|address| address == wanted);
        assert_eq!((is_open(wanted), is_open(unwanted)), (true, false));
        handover.pass_on();
        assert!(!is_open(wanted), "no supervisor has taken it");
    }

    #[tokio::test]
    async fn systemd_receives_the_sockets_for_its_store() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("notify");
        let systemd = UnixDatagram::bind(&path).unwrap();
        let handover = Handover::from_systemd(path.to_str().unwrap()).unwrap();
        let address = listen(&handover);
        handover.pass_on();
        let stored: Vec<_> = receive(&systemd).unwrap().into_iter().map(|fd| TcpListener::from(fd).local_addr().unwrap()).collect();
        assert_eq!(stored, [address]);
    }
}
