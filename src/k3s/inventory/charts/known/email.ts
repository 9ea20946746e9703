import type { ChartEntry } from '../chart-entry.ts';
import { settingText } from './values.ts';

/** Let's Encrypt refuses addresses in these reserved example domains. */
const reservedDomains = /(?:^|\.)(?:example(?:\.(?:com|net|org))?|invalid|test|localhost)$/i;

/** The contact address of the Let's Encrypt account. */
export function emailOf(entry: ChartEntry): string {
  const email = entry.text('email');
  if (email === undefined)
    throw entry.error(
      "has no email, which Let's Encrypt requires",
      'Add your address: email: you@your-domain',
    );
  const [, domain] = /^[^\s@]+@([^\s@]+\.[^\s@.]+)$/.exec(email) ?? [];
  if (domain !== undefined && !reservedDomains.test(domain)) return email;
  throw entry.error(
    `has ${settingText(entry, 'email')}, which Let's Encrypt refuses`,
    'Use a real email address.',
  );
}
