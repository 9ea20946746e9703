import { expect, test } from 'vitest';
import { Redactor } from '../../src/core/secrets/secret.ts';
import { shortened, shortReason } from '../../src/core/shortened.ts';
import { maskProblem } from '../../src/k3s/operation/quoted-secrets.ts';

test('keeps the beginning and the end of a long line and of many lines', () => {
  expect(shortened('a'.repeat(2000))).toHaveLength(2000);
  expect(shortened(`<${'a'.repeat(5000)}>`)).toMatch(/^<a{399} \[… 4202 characters omitted …\] a{399}>$/);
  expect(shortened(`<${'\n'.repeat(999)}>`)).toMatch(/^<\n{99}\[… 802 lines omitted …\]\n{99}>$/);
});

test('an error is masked before it is shortened, so that no part of a secret stays', () => {
  const redactor = new Redactor();
  redactor.add('correct-horse-battery');
  const message = `${'a'.repeat(385)} correct-horse-battery ${'b'.repeat(5000)}`;
  const shown = maskProblem({ code: 'TEMPLATE_FAILED', message, fix: message }, redactor);
  expect(JSON.stringify(shown)).not.toContain('correct');
  expect(shown.fix).toContain('characters omitted');
});

test.each([
  [
    'Error: INSTALLATION FAILED: execution error at (traefik/templates/validate-install-crd.yaml:48:7): ',
    'Required CRDs are missing. Please install the corresponding CRD chart before installing this chart.',
  ],
  [
    `Failed to create pod sandbox: ${'failed to create shim task: '.repeat(12)}`,
    'open /proc/1/ns: permission denied: unknown',
  ],
  [
    'Error: admission webhook "policy" denied the request: ',
    `no owner label, ${'see the policy, '.repeat(12)}ok`,
  ],
])('a short reason keeps its cause after %j', (steps, cause) => {
  const short = shortReason(steps + cause);
  expect([short.startsWith(steps.slice(0, 30)), short.endsWith(cause)]).toEqual([true, true]);
  expect(short.length).toBeLessThan(cause.length + 130);
});

test('a short reason has a limit, whatever its cause', () => {
  expect(shortReason('x'.repeat(5000)).length).toBeLessThan(410);
});
