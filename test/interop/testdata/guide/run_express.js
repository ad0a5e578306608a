// Makes a request for each line of input, which must find what the previous one stored in the session.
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

for await (const name of createInterface({ input: process.stdin })) {
  const response = await fetch(`http://127.0.0.1:${server.address().port}/${name}`, { headers: { cookie } });
  cookie ||= response.headers.get('set-cookie').split(';')[0];
  assert.equal(await response.text(), previous);
  previous = name;
  console.log(name);
}
