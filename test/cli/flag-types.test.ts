import { expect, expectTypeOf, test } from 'vitest';
import type { OwnFlagKey, SharedFlagKey, SharedFlagSpelling } from '../../src/cli/catalogue/entries.ts';
import { OwnFlags } from '../../src/cli/flag-values.ts';
import { flagKey, keyOfName } from '../../src/cli/flags.ts';

test('a key has the same spelling in its type as at run time', () => {
  expect(flagKey({ flags: '-J, --ask-vault-pass', description: '' } as const) satisfies 'askVaultPass').toBe(
    'askVaultPass',
  );
  expect(keyOfName('k3s-version') satisfies 'k3sVersion').toBe('k3sVersion');
});

test('the types hold the flags of groups, commands and subcommands', () => {
  expectTypeOf<'skipTags' | 'output'>().toExtend<SharedFlagKey>();
  expectTypeOf<'-i' | '--inventory'>().toExtend<SharedFlagSpelling>();
  expectTypeOf<'tolerateDown' | 'withoutToken' | 's3'>().toExtend<OwnFlagKey>();
});

test('a misspelled flag does not compile, nor does a shared one among those of a command', () => {
  const flags = new OwnFlags({ tolerateDown: true });
  expect(flags.has('tolerateDown')).toBe(true);
  // @ts-expect-error
  expect(flags.has('tolerateDwn')).toBe(false);
  // @ts-expect-error
  expect(flags.text('limit')).toBeUndefined();
});
