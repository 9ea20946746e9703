import { declareError } from './declare-error.ts';

export const fileRefused = declareError('FILE_REFUSED', {
  explanation: 'A file system of the control node is full, read-only, or denies access.',
  message: ({ path = 'a file', reason }: { path?: string; reason: string }) =>
    `cannot access ${path} on the control node: ${reason}`,
  fix: 'Free up disk space, correct the permissions or choose another path, then run the same command again.',
  example: { path: '/home/ops/.kube/config', reason: 'permission denied' },
});

export const internal = declareError('INTERNAL', {
  explanation: 'fleet has reached a state that it should never reach.',
  message: ({ reason }: { reason: string }) => `there is a bug in fleet: ${reason}`,
  fix: 'Run again with FLEET_DEBUG=1 and report what it prints.',
  example: { reason: 'Cannot read properties of undefined' },
});
