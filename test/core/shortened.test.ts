import { expect, test } from 'vitest';
import { Redactor } from '../../src/core/secret.ts';
import { shortened } from '../../src/core/shortened.ts';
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
