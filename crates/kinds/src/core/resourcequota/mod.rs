//! ResourceQuota: how much a namespace may use. What is used is compared and written in each request's own transaction.

mod columns;
mod validate;

use k8s_openapi::api::core::v1::{ResourceQuota, ResourceQuotaStatus};

use crate::framework::strategy::QuotaRole;
use crate::prelude::*;
use crate::warnings;

pub struct ResourceQuotaKind;

impl TypedKind for ResourceQuotaKind {
    type Object = ResourceQuota;

    const INFO: KindInfo = KindInfo {
        short_names: &["quota"],
        subresources: &[subresource::STATUS],
        ..KindInfo::namespaced("", "v1", "ResourceQuota", "resourcequotas", "resourcequota")
    };
    const STRATEGY: Strategy = Strategy {
        warnings: Some(warnings::resource_quota),
        quota: QuotaRole::Limit,
        backup: Some(Backup::intent(Rank::Guard)),
        ..Strategy::DEFAULT
    };

    fn prepare_create(object: &mut ResourceQuota, _: &RequestContext<'_>) -> Verdict {
        object.status = Some(ResourceQuotaStatus::default());
        validate::create(object).into()
    }

    fn prepare_update(new: &mut ResourceQuota, old: &ResourceQuota, cx: &RequestContext<'_>) -> Verdict {
        match restore_other_part!(new, old, cx) {
            Part::Spec => validate::update(new, old).into(),
            Part::Status => validate::status(new).into(),
        }
    }

    const COLUMNS: &'static [Column] = columns::COLUMNS;

    fn cells(object: &ResourceQuota, _: Timestamp) -> Vec<Value> {
        columns::cells(object)
    }
}
