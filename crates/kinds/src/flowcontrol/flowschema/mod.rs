//! FlowSchema: which requests belong to which priority level. The lowest precedence that matches decides.

pub mod reconcile;
mod validate;

use k8s_openapi::api::flowcontrol::v1::{FlowSchema, FlowSchemaStatus};

use super::conditions;
use crate::prelude::*;
use crate::status_metadata;

pub struct FlowSchemaKind;

/// A schema's place when it names none.
const PRECEDENCE: i32 = 1000;

/// Says that the priority level is not there.
const DANGLING: &str = "Dangling";

impl TypedKind for FlowSchemaKind {
    type Object = FlowSchema;

    const INFO: KindInfo = KindInfo {
        subresources: &[subresource::STATUS],
        generation: true,
        ..KindInfo::cluster("flowcontrol.apiserver.k8s.io", "v1", "FlowSchema", "flowschemas", "flowschema")
    };
    const STRATEGY: Strategy = Strategy {
        reset_fields: &[("status", METADATA_AND_SPEC)],
        metadata_on_update: MetadataCheck::Create,
        backup: Some(Backup::intent(Rank::Cluster)),
        ..Strategy::DEFAULT
    };

    fn default(object: &mut FlowSchema) {
        let precedence = &mut object.spec.get_or_insert_default().matching_precedence;
        if precedence.unwrap_or_default() == 0 {
            *precedence = Some(PRECEDENCE);
        }
    }

    fn prepare_create(object: &mut FlowSchema, _: &RequestContext<'_>) -> Verdict {
        object.status = Some(FlowSchemaStatus::default());
        validate::schema(object).into()
    }

    fn prepare_update(new: &mut FlowSchema, old: &FlowSchema, cx: &RequestContext<'_>) -> Verdict {
        match restore_other_part!(new, old, cx) {
            Part::Spec => validate::schema(new).into(),
            Part::Status => {
                status_metadata::restore_all(&mut new.metadata, &old.metadata);
                conditions::validate(types(new)).into()
            }
        }
    }

    const COLUMNS: &'static [Column] = &[
        table::NAME,
        table::text("PriorityLevel", "Priority level of matching requests."),
        table::text("MatchingPrecedence", "Matching precedence; the lowest value wins."),
        table::text("DistinguisherMethod", "Method that separates requests into flows."),
        table::AGE,
        table::text("MissingPL", "Whether the level does not exist."),
    ];

    fn cells(object: &FlowSchema, _: Timestamp) -> Vec<Value> {
        let spec = object.spec.clone().unwrap_or_default();
        let conditions = object.status.as_ref().map(|s| items(&s.conditions)).unwrap_or_default();
        let dangling = conditions.iter().find(|c| c.type_.as_deref() == Some(DANGLING)).map_or("?", |c| text(&c.status));
        vec![
            spec.priority_level_configuration.name.into(),
            spec.matching_precedence.unwrap_or_default().into(),
            spec.distinguisher_method.map_or_else(|| "<none>".into(), |m| m.type_.into()),
            dangling.into(),
        ]
    }
}

fn types(object: &FlowSchema) -> impl Iterator<Item = &str> {
    object.status.iter().flat_map(|s| items(&s.conditions)).map(|c| text(&c.type_))
}
