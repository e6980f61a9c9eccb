//! Failures that leave a host half alive. Each restarts the host first, to put the fault's tool in its way.

use wheelhouse_tests::sickness::{Link, Storage, StorageFault};
use wheelhouse_tests::{holds, observe, until};

use super::world::{LIMIT, World};

impl World {
    pub fn hang_disk(&mut self, host: &str, until_noticed: bool) {
        let (variable, library) = self.storage.get_or_insert_with(|| Storage::new(self.archive.as_ref())).environment();
        self.restart_with(host, variable, &library);
        self.until_settled();
        let fault = StorageFault::HungDisk(self.machine(host).process());
        self.storage.iter().for_each(|storage| storage.cause(fault));
        if until_noticed {
            until(&format!("{host} stops being Ready"), LIMIT, || {
                let object = self.system_objects("hosts").into_iter().find(|object| object["metadata"]["name"] == host)?;
                observe(|| object["status"].to_string());
                (!holds(&object, "Ready")).then_some(())
            });
        }
    }

    pub fn slow_link(&mut self, host: &str) {
        self.machine(host).kill();
        // There is one link at a time.
        self.link = None;
        let link = Link::of(self.machine(host));
        self.machine(host).run();
        self.until_settled();
        link.lengthen();
        link.narrow();
        self.link = Some(link);
    }

    pub fn heal_sickness(&self) {
        self.storage.iter().for_each(Storage::heal);
        self.link.iter().for_each(Link::heal);
    }
}
