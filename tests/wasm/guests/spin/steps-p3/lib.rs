// SPDX-License-Identifier: Apache-2.0
//! A part of ../steps for WASI 0.3. Only the first step can be "respond".
use wasip3::http::types::{ErrorCode, Fields, Request, Response, Scheme};
use wasip3::{wit_future, wit_stream};

async fn get(url: &str) -> Vec<u8> {
    let (request, _) = Request::new(Fields::new(), None, wit_future::new(|| Ok(None)).1, None);
    let rest = url.trim_start_matches("http://");
    let (authority, target) = rest.split_at(rest.find('/').unwrap());
    request.set_scheme(Some(&Scheme::Http)).unwrap();
    request.set_authority(Some(authority).filter(|authority| !authority.is_empty())).unwrap();
    request.set_path_with_query(Some(target)).unwrap();
    match wasip3::http::client::send(request).await {
        Ok(response) => {
            let (body, _trailers) = Response::consume_body(response, wit_future::new(|| Ok(())).1);
            body.collect().await
        }
        Err(error) => format!("{error:?}").into(),
    }
}

struct Steps;
wasip3::http::service::export!(Steps);

impl wasip3::exports::http::handler::Guest for Steps {
    async fn handle(request: Request) -> Result<Response, ErrorCode> {
        let query = request.get_path_with_query().unwrap().split_once('?').unwrap_or_default().1.to_owned();
        let form = query.split('&').next().unwrap().strip_prefix("respond=").unwrap_or("200");
        let (status, length) = form.split_once(',').unwrap_or((form, ""));
        let headers = Fields::new();
        if !length.is_empty() {
            headers.append("content-length", length.as_bytes()).unwrap();
        }
        let ((writer, contents), (end, trailers)) = (wit_stream::new(), wit_future::new(|| Ok(None)));
        let (response, _) = Response::new(headers, Some(contents), trailers);
        response.set_status_code(status.parse().unwrap()).unwrap();
        wasip3::spawn(async move {
            let mut body = Some((writer, end));
            for step in query.split('&') {
                let output = match step.split_once('=').unwrap_or((step, "")) {
                    ("print", text) => text.into(),
                    ("authority", _) => request.get_authority().unwrap_or_default().into(),
                    ("write", count) => vec![b'x'; count.parse().unwrap()],
                    ("get", url) => get(url).await,
                    ("trap", _) => std::process::abort(),
                    _ => Vec::new(),
                };
                body.take_if(|_| step == "finish");
                if let Some((writer, _)) = body.as_mut().filter(|_| !output.is_empty()) {
                    assert!(writer.write_all(output).await.is_empty());
                }
            }
        });
        Ok(response)
    }
}
