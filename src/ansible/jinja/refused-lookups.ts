import { LOOKUP_NAMES } from './signatures.ts';

/** Ansible lookups with effects outside the inventory, and their alternatives. */
const refused: Readonly<Record<string, string>> = {
  pipe: 'templates run no programs; use a dynamic inventory or -e',
  password: "keep the password in a vault, or use lookup('file', …)",
  url: 'templates make no network calls',
};

/** The error for a lookup that fleet does not have. */
export function whyNoLookup(name: string): string | undefined {
  if (Object.hasOwn(refused, name)) return `lookup('${name}') is not supported: ${refused[name]}`;
  if (LOOKUP_NAMES.includes(name)) return undefined;
  return `there is no lookup('${name}'); known are: ${LOOKUP_NAMES.join(', ')}`;
}
