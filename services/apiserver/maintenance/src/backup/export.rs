//! `GET /wheelhouse/backup/export`: objects as they were, in an order in which they can be applied.

use serde_json::json;
use wheelhouse_access::Answer;
use wheelhouse_meta::object::Object;

use super::selection::Selection;
use super::state::State;
use super::{Request, order, stream};
use crate::Reply;

pub async fn export(request: &Request<'_>) -> Answer<Reply> {
    let moment = request.required_moment("at")?;
    let selection = Selection::from_query(request.query)?;
    let types_now = State::current(request, &selection).await?.types;
    let then = State::recall(request, moment, &selection, &types_now, &[]).await?;
    selection.check(&[&then.types, &types_now])?;
    request.audit(then.point);

    let (objects, charge) = then.objects(&selection, request.memory)?;
    let head = format!(r#"{{"at":{},"items":["#, json!(then.point));
    let charges = (charge, then.into_charge(objects.iter(), request.memory));
    let items = order::sort(objects).into_iter().filter_map(|(_, stored)| {
        let mut object = stored.decode()?;
        object.metadata_mut().remove("managedFields");
        Some(object)
    });
    Ok(stream::list_reply(request, head, items, charges))
}
