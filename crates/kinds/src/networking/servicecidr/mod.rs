//! ServiceCIDR: ranges that Services get their addresses from, at most one of each family.

pub mod reconcile;
mod validate;

use k8s_openapi::api::networking::v1::{ServiceCIDR, ServiceCIDRStatus};

use crate::framework::import::Import;
use crate::prelude::*;
use crate::status_metadata;

pub struct ServiceCIDRKind;

impl TypedKind for ServiceCIDRKind {
    type Object = ServiceCIDR;

    const INFO: KindInfo = KindInfo {
        subresources: &[subresource::STATUS],
        ..KindInfo::cluster("networking.k8s.io", "v1", "ServiceCIDR", "servicecidrs", "servicecidr")
    };
    const STRATEGY: Strategy = Strategy {
        reset_fields: &[("status", METADATA_AND_SPEC)],
        backup: Some(
            Backup::intent(Rank::Cluster)
                .except(|range| (range.name == "kubernetes").then_some(Meaning::Identity))
                .imported_as(&Import::STRICT_ADDRESSES),
        ),
        ..Strategy::DEFAULT
    };

    fn strategy_in(minor: Minor) -> &'static Strategy {
        const NOTHING_RESET: Strategy = Strategy { reset_fields: &[("", &[]), ("status", &[])], ..ServiceCIDRKind::STRATEGY };
        if minor.has(Gate::ServiceCIDRStatusFieldWiping) { &Self::STRATEGY } else { &NOTHING_RESET }
    }

    fn prepare_create(object: &mut ServiceCIDR, cx: &RequestContext<'_>) -> Verdict {
        if cx.minor.has(Gate::ServiceCIDRStatusFieldWiping) || object.status.is_none() {
            object.status = Some(ServiceCIDRStatus::default());
        }
        validate::create(object).into()
    }

    fn prepare_update(new: &mut ServiceCIDR, old: &ServiceCIDR, cx: &RequestContext<'_>) -> Verdict {
        if cx.subresource.is_empty() && !cx.minor.has(Gate::ServiceCIDRStatusFieldWiping) {
            return validate::update(new, old).into();
        }
        match restore_other_part!(new, old, cx) {
            Part::Spec => validate::update(new, old).into(),
            Part::Status => {
                status_metadata::restore(&mut new.metadata, &old.metadata);
                Verdict::default()
            }
        }
    }

    const COLUMNS: &'static [Column] = &[table::NAME, table::text("CIDRs", "The ranges."), table::AGE];

    fn cells(object: &ServiceCIDR, _: Timestamp) -> Vec<Value> {
        vec![validate::ranges(object).join(",").into()]
    }
}
