import { expect, test } from 'vitest';
import { messageKey } from '../../src/core/repeated-messages.ts';

const long = (end: string): string => `${'failed to set up the sandbox: '.repeat(6)}${end}`;

test.each([
  ['0 of 2 pods run', '1 of 2 pods run'],
  ['NotReady for 59s', 'NotReady for 1m 05s'],
  ['it crashed (1 restart)', 'it crashed (2 restarts)'],
  ['at 2026-01-02T10:00:01Z: refused', 'at 2026-01-02T10:00:09Z: refused'],
  ['time="2026-01-02T10:00:01.5+01:00"', 'time="2026-01-02T10:01:09.25+01:00"'],
  ['open /proc/987/ns/net: denied', 'open /proc/41002/ns/net: denied'],
  ['nsexec-1[987]: pid=987, pid:98 "98"', 'nsexec-1[41002]: pid=41002, pid:4100 "4100"'],
  ['container 3f9a0c11be42 on veth0a1b2c3d', 'container 77d01e5fa9c3 on vethdeadbeef'],
  ['cni-2456bcdf-0a1b-4c2d-8e3f-0123456789ab', 'cni-0a1b2c3d-ffff-4c2d-8e3f-ba9876543210'],
  ['pod coredns-54996dc9b4-vzhpd', 'pod coredns-7f8xw5d6c-2k4n7'],
  ['read 10.0.0.1:41234->10.0.0.2:53', 'read 10.0.0.1:50877->10.0.0.2:53'],
  ['open /tmp/runc.aB3x: denied', 'open /tmp/runc.Zq9k: denied'],
  [long('10.42.0.7/24 and fd42::7 are in use'), long('10.42.0.118/24 and fd42::1:a are in use')],
])('%j is repeated by %j', (first, second) => {
  expect(messageKey(second)).toBe(messageKey(first));
});

test.each([
  ['server-1 is down', 'server-2 is down'],
  ['no route to 10.0.0.1', 'no route to 10.0.0.2'],
  ['it exits with code 1', 'it exits with code 137'],
  ['it runs v1.35.1+k3s1', 'it runs v1.36.1+k3s1'],
  [long('HTTP 403'), long('HTTP 503')],
  [long('permission denied'), long('no such file')],
])('%j differs from %j', (first, second) => {
  expect(messageKey(second)).not.toBe(messageKey(first));
});
