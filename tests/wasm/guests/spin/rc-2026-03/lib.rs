// SPDX-License-Identifier: Apache-2.0
//! A handler for the WASI snapshot of March 2026. The path selects an operation, and the query is its argument.
use spin_sdk::http::body::IncomingBodyExt;
use spin_sdk::http::{self, IntoResponse, Request};
use spin_sdk::wasip3::clocks::monotonic_clock;
use spin_sdk::wasip3::filesystem::preopens;
use spin_sdk::wasip3::filesystem::types::{DescriptorFlags, OpenFlags, PathFlags};

#[spin_sdk::http_service]
async fn handle(request: Request) -> impl IntoResponse {
    let (head, body) = request.into_parts();
    let argument = head.uri.query().unwrap_or_default();
    monotonic_clock::wait_for(1_000_000).await;
    match head.uri.path() {
        "/fetch" => match http::post(argument, body.bytes().await?).await {
            Ok(response) => format!("{} {}", response.status().as_u16(), text(&response.into_body().bytes().await?)),
            Err(error) => format!("{error:?}"),
        }
        .into_response(),
        "/file" => read(argument).await.into_response(),
        _ => {
            let mut response = http::Response::new(body);
            response
                .headers_mut()
                .extend(head.headers.get("x-echo").map(|v| (http::HeaderName::from_static("x-echo"), v.clone())));
            response.into_response()
        }
    }
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into()
}

async fn read(path: &str) -> String {
    let (root, _) = preopens::get_directories().into_iter().find(|(_, name)| name == "/").unwrap();
    let file = root.open_at(PathFlags::empty(), path.into(), OpenFlags::empty(), DescriptorFlags::READ).await.unwrap();
    let (content, _result) = file.read_via_stream(0);
    text(&content.collect().await)
}
