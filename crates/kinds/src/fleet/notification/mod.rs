//! Notification: the last word that the fleet sent on one problem of one object. In the tenant's namespace.
//!
//! The notification itself is an event in the account's log. This object only lets the next leader know what to resolve, and what not to repeat.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use wheelhouse_base::Timestamp;
use wheelhouse_schema::Schema;

use super::api_key::NoStatus;
use super::object::{Object, resource};
use super::schema::{boolean, object, string, structure, time};
use super::{GROUP, VERSION, info};
use crate::kind::{Column, KindInfo, RequestContext, TypedKind, Verdict};
use crate::table;

pub type Notification = Object<NotificationSpec, NoStatus>;

resource!(Notification, "Notification", "notifications", k8s_openapi::NamespaceResourceScope);

pub const PLURAL: &str = "notifications";

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct NotificationSpec {
    /// Such as `ClusterDown`.
    #[serde(rename = "type")]
    pub kind: String,
    /// What it is about, such as `clusters/shop`.
    pub object: String,
    /// That object's uid.
    pub uid: String,
    /// The name of the cluster that it concerns, if any.
    pub cluster: String,
    pub firing: bool,
    pub message: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sent_at: Option<Time>,
}

pub struct NotificationKind;

impl TypedKind for NotificationKind {
    type Object = Notification;

    const INFO: KindInfo = KindInfo { subresources: &[], ..info(KindInfo::namespaced(GROUP, VERSION, "Notification", PLURAL, "notification")) };

    fn schema() -> Option<Schema> {
        let spec = structure([
            ("type", string()),
            ("object", string()),
            ("uid", string()),
            ("cluster", string()),
            ("firing", boolean()),
            ("message", string()),
            ("sentAt", time()),
        ]);
        Some(object(spec, None))
    }

    fn prepare_create(notification: &mut Notification, _: &RequestContext<'_>) -> Verdict {
        notification.clear_status();
        Verdict { errors: notification.outside_tenant_namespace().into_iter().collect(), warnings: Vec::new() }
    }

    fn prepare_update(new: &mut Notification, _: &Notification, cx: &RequestContext<'_>) -> Verdict {
        Self::prepare_create(new, cx)
    }

    const COLUMNS: &'static [Column] =
        &[table::NAME, table::boolean("Firing", "Whether the problem lasts."), table::text("Message", "What the tenant was told."), table::AGE];

    fn cells(notification: &Notification, _: Timestamp) -> Vec<Value> {
        let spec = &notification.spec;
        vec![spec.firing.into(), spec.message.as_str().into()]
    }
}
