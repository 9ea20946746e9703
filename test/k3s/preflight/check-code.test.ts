import { expect, expectTypeOf, test } from 'vitest';
import { type CheckCode, checkCode } from '../../../src/k3s/preflight/finding.ts';

test('the name of a check has the form of an error code', () => {
  expect(checkCode('path-mtu')).toBe('PATH_MTU');
  expectTypeOf<'PATH_MTU'>().toExtend<CheckCode>();
  expectTypeOf<'path-mtu'>().not.toExtend<CheckCode>();
});
