// Makes a request for each line of input, which must find what the previous one stored in the session. A request that
// fails is repeated.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import express from 'express';
import { sessions } from './sessions.js';

const app = express().use(sessions);
app.get('/:name', (req, res, next) => {
  const found = req.session.name ?? '';
  req.session.name = req.params.name;
  req.session.save((error) => (error ? next(error) : res.send(found)));
});
const server = app.listen(0, '127.0.0.1');
await once(server, 'listening');

let cookie = '';
let previous = '';

// request returns the body of the response, or undefined if the request has failed.
async function request(name) {
  try {
    const response = await fetch(`http://127.0.0.1:${server.address().port}/${name}`, { headers: { cookie } });
    cookie ||= response.headers.get('set-cookie').split(';')[0];
    return response.ok ? await response.text() : undefined;
  } catch (error) {
    console.error(error); // Express closes the connection after an error that comes too late for the response
  }
}

for await (const name of createInterface({ input: process.stdin })) {
  const expected = [previous];
  let found = await request(name);
  while (found === undefined) {
    expected.push(name); // the failed request may have stored it
    found = await request(name);
  }
  assert(expected.includes(found), `found "${found}" after "${previous}"`);
  previous = name;
  console.log(name);
}
