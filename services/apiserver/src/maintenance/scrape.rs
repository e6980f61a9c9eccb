//! Gives the API server's metrics to [`wheelhouse_maintenance::scrape`].

use std::sync::Arc;

pub(crate) use wheelhouse_maintenance::scrape::View;
use wheelhouse_maintenance::scrape::{Scrape, Series};
use wheelhouse_objects::resource::Catalogue;
use wheelhouse_runtime::metrics::{Collection, Labels};

use crate::server::ApiServer;

impl ApiServer {
    /// This replica's series, with the label `replica`. Does not load an unloaded store.
    pub fn replica_page(&self, view: View) -> String {
        scrape(self).replica_page(view)
    }
}

pub(crate) fn scrape(server: &ApiServer) -> Scrape<'_> {
    Scrape { series: server, store: &**server.store(), source: server.host.scrape_source.get().map(Box::as_ref), started: server.started }
}

impl Series for ApiServer {
    fn catalogue(&self) -> Option<&Catalogue> {
        Self::catalogue(self).ok().map(Arc::as_ref)
    }

    fn refresh(&self) {
        if self.store().snapshot_if_loaded().is_none() {
            return self.observe_requests();
        }
        self.observe();
        self.metrics.api_services(&self.extensions.backends.current(&**self.store()).availability);
    }

    fn collect(&self, view: View, page: &mut Collection, rewrite: &dyn Fn(&str, &mut Labels) -> bool) {
        match view {
            View::Slis => self.metrics.collect_slis(page, self.started),
            View::Scheduler => page.add(&self.metrics.all(), rewrite),
            _ => self.metrics.collect(page, rewrite),
        }
    }
}
