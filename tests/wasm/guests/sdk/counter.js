// SPDX-License-Identifier: Apache-2.0
// counter.js - a handler with the interfaces of wasmCloud's templates; below /spin/, with those of Spin's SDK for JavaScript.
import { get as variable } from 'fermyon:spin/variables@2.0.0';
import { get as setting } from 'wasi:config/store@0.2.0-rc.1';
import { increment } from 'wasi:keyvalue/atomics@0.2.0-draft';
import { open } from 'wasi:keyvalue/store@0.2.0-draft';
import { log } from 'wasi:logging/logging@0.1.0-draft';

addEventListener('fetch', (event) => {
	const visits = increment(open('default'), 'visits', 1n);
	const greeting = new URL(event.request.url).pathname.startsWith('/spin/') ? variable('greeting') : setting('greeting');
	log('info', 'counter', `visit ${visits}`);
	event.respondWith(new Response(`${greeting} ${visits}`));
});
