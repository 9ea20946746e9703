import { expect, it } from 'vitest';
import {
  hostNameUnresolved,
  hostUnreachable,
  loginTimedOut,
  proxyCommandFailed,
  unreachableFromJumpHost,
} from '../../src/ssh/error-codes.ts';

const destination = { host: 'a1', address: '192.0.2.11:22', command: 'ssh ops@192.0.2.11' };

it.each([
  ...(['dial', 'proxy', 'banner', 'openssh'] as const).map((stage) =>
    loginTimedOut({ ...destination, timeoutMs: 20_000, stage }),
  ),
  ...['ECONNREFUSED', 'EHOSTUNREACH', 'ENETUNREACH', 'EHOSTDOWN'].map((errno) =>
    hostUnreachable({ ...destination, errno, reason: '' }),
  ),
  unreachableFromJumpHost({ ...destination, jump: 'jump', reason: 'No route to host' }),
  hostNameUnresolved({ host: 'a1', name: 'a1.local', isTemporary: false }),
  proxyCommandFailed({ host: 'a1', proxyCommand: 'nc 192.0.2.11 22', output: '' }),
])('the fix begins with the power and the address of the host: $message', ({ fix }) => {
  expect(fix).toMatch(
    /^Check that a1 is switched on, and that \S+ (?:is its address|is its name|address is right)/,
  );
});

it('a host that has answered is not suspected to be off', () => {
  expect(loginTimedOut({ ...destination, timeoutMs: 20_000, stage: 'authentication' }).fix).toMatch(
    /^The host answers/,
  );
});
