//! Routes the resources that store nothing ([`wheelhouse_kinds::virtuals`]) to their handlers.

use crate::registry::Call;
use crate::registry::admission::Admitted;
use crate::request::Answer;
use crate::respond::Reply;
use crate::subresources::binding;
use crate::{component_status, reviews};

pub async fn serve(call: &Call<'_>) -> Answer<Reply> {
    let (reply, _): (Reply, Admitted) = match call.resource().info().plural {
        "componentstatuses" => return component_status::answer(call),
        "bindings" => binding::bind(call).await?,
        _ => reviews::review(call).await?,
    };
    Ok(reply)
}
