//! What a host advertises to its peers twice a second: its format level, its disk pressure and its memory ceiling.
//!
//! ```text
//! advert = incarnation | format level | disk pressure | memory ceiling | fields of later builds, ignored
//! ```
//!
//! An advert travels as the response to call 0, which is never made. Adverts are per host, so they do not wake hibernated groups.

use std::sync::atomic::Ordering;

use bytes::Bytes;
use wheelhouse_base::HostName;
use wheelhouse_rocks::DiskPressure;
use wheelhouse_rocks::codec::{DecodeError, Reader, Writer};

use crate::format::FormatLevel;
use crate::peers::{ANSWER, Peers, VERSION};

/// The call id that marks a response as an advert.
pub const CALL: u64 = 0;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Advert {
    /// The sender's process.
    pub incarnation: u64,
    pub level: FormatLevel,
    pub pressure: DiskPressure,
    /// Groups that store this many bytes must not grow. `u64::MAX` while the host has enough memory.
    pub memory_ceiling: u64,
}

impl Advert {
    pub fn read(body: Bytes) -> Result<Self, DecodeError> {
        let mut reader = Reader::new(body);
        let incarnation = reader.u64()?;
        let level = FormatLevel(reader.u8()?);
        let pressure = match reader.u8()? {
            0 => DiskPressure::None,
            1 => DiskPressure::Low,
            _ => DiskPressure::Critical,
        };
        let memory_ceiling = reader.u64()?;
        Ok(Self { incarnation, level, pressure, memory_ceiling })
    }

    fn frame(self) -> Bytes {
        const STATUS_OK: u8 = 0;
        let mut writer = Writer::default();
        writer.u8(VERSION);
        writer.u8(ANSWER);
        writer.u64(CALL);
        writer.u8(STATUS_OK);
        writer.u64(self.incarnation);
        writer.u8(self.level.0);
        writer.u8(match self.pressure {
            DiskPressure::None => 0,
            DiskPressure::Low => 1,
            DiskPressure::Critical => 2,
        });
        writer.u64(self.memory_ceiling);
        writer.finish()
    }
}

impl Peers {
    /// Sends this host's advert to every peer that is up, and sums up theirs.
    pub fn advertise(&self, pressure: DiskPressure) {
        let incarnation = self.detector.lock().incarnation();
        let hosts = self.detector.lock().hosts();
        let adverts: Vec<Advert> = hosts.iter().filter_map(|host| self.advert(host)).collect();
        self.any_disk_pressure.store(adverts.iter().any(|advert| advert.pressure != DiskPressure::None), Ordering::Relaxed);
        self.any_memory_ceiling.store(adverts.iter().any(|advert| advert.memory_ceiling != u64::MAX), Ordering::Relaxed);
        let memory_ceiling = self.memory_ceiling.load(Ordering::Relaxed);
        let frame = Advert { incarnation, level: FormatLevel::CURRENT, pressure, memory_ceiling }.frame();
        for host in hosts.iter().filter(|host| self.alive(host).is_some()) {
            // The next advert replaces a lost one.
            let _ = self.transport.send_beat(host, frame.clone());
        }
    }

    /// The latest advert of the process that runs on `host`. `None` if the host is down or has not sent one.
    pub fn advert(&self, host: &HostName) -> Option<Advert> {
        self.detector.lock().advert(host)
    }
}
