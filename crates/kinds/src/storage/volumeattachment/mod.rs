//! VolumeAttachment: a volume that is to be on a node. The driver's attacher says in the status whether it is.

mod validate;

use k8s_openapi::api::storage::v1::{VolumeAttachment, VolumeAttachmentStatus};

use crate::prelude::*;
use crate::status_metadata;

pub struct VolumeAttachmentKind;

impl TypedKind for VolumeAttachmentKind {
    type Object = VolumeAttachment;

    const INFO: KindInfo = KindInfo {
        subresources: &[subresource::STATUS],
        unconditional_update: false,
        ..KindInfo::cluster("storage.k8s.io", "v1", "VolumeAttachment", "volumeattachments", "volumeattachment")
    };
    const STRATEGY: Strategy = Strategy {
        reset_fields: &[("status", METADATA_AND_SPEC)],
        metadata_on_update: MetadataCheck::Create,
        metadata_on_status: StatusMetadataCheck::All,
        backup: Some(Backup::OBSERVATION),
        ..Strategy::DEFAULT
    };

    fn default(object: &mut VolumeAttachment) {
        object.spec.source.inline_volume_spec.iter_mut().for_each(crate::core::persistentvolume::defaults::apply_to_source);
    }

    fn prepare_create(object: &mut VolumeAttachment, _: &RequestContext<'_>) -> Verdict {
        object.status = Some(VolumeAttachmentStatus::default());
        validate::create(object).into()
    }

    fn prepare_update(new: &mut VolumeAttachment, old: &VolumeAttachment, cx: &RequestContext<'_>) -> Verdict {
        match restore_other_part!(new, old, cx) {
            Part::Spec => validate::update(new, old).into(),
            Part::Status => {
                status_metadata::restore(&mut new.metadata, &old.metadata);
                validate::status(new).into()
            }
        }
    }

    const COLUMNS: &'static [Column] = &[
        table::NAME,
        Column { format: "name", ..table::text("Attacher", "The driver that attaches the volume.") },
        table::text("PV", "The persistent volume."),
        table::text("Node", "Node to attach the volume to."),
        table::boolean("Attached", "Whether the volume is attached."),
        table::AGE,
    ];

    fn cells(object: &VolumeAttachment, _: Timestamp) -> Vec<Value> {
        vec![
            object.spec.attacher.as_str().into(),
            text(&object.spec.source.persistent_volume_name).into(),
            object.spec.node_name.as_str().into(),
            object.status.as_ref().is_some_and(|s| s.attached).into(),
        ]
    }
}
