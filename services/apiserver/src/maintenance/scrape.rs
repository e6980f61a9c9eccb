//! Gives the API server's metrics to [`wheelhouse_maintenance::scrape`].

use wheelhouse_maintenance::scrape::{Scrape, Series};
pub use wheelhouse_maintenance::scrape::{Source, View};
use wheelhouse_objects::resource::Catalogue;
use wheelhouse_runtime::metrics::{Collection, Labels};

use crate::server::ApiServer;

impl ApiServer {
    /// Sets the host's part of the metrics, once.
    pub fn set_scrape_source(&self, source: Box<dyn Source>) {
        self.scrape_source.get_or_init(|| source);
    }

    /// This replica's series, with the label `replica`. Does not load an unloaded store.
    pub fn replica_page(&self, view: View) -> String {
        scrape(self).replica_page(view)
    }
}

pub(crate) fn scrape(server: &ApiServer) -> Scrape<'_> {
    Scrape { series: server, store: &**server.store(), source: server.scrape_source.get().map(Box::as_ref), started: server.started }
}

impl Series for ApiServer {
    fn catalogue(&self) -> Option<&Catalogue> {
        Some(Self::catalogue(self).ok()?)
    }

    fn refresh(&self) {
        if self.store().snapshot_if_loaded().is_none() {
            return self.observe_requests();
        }
        self.observe();
        self.metrics.api_services(&self.backends().current(&**self.store()).availability);
    }

    fn collect(&self, view: View, page: &mut Collection, rewrite: &dyn Fn(&str, &mut Labels) -> bool) {
        match view {
            View::Slis => self.metrics.collect_slis(page, self.started),
            View::Scheduler => page.add(&self.metrics.all(), rewrite),
            _ => self.metrics.collect(page, rewrite),
        }
    }
}
