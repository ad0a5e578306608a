// LangGraph uses the global `crypto`, which Node has only from version 19 on. Debian 12 has Node 18.
import { webcrypto } from 'node:crypto';

globalThis.crypto ??= webcrypto;
