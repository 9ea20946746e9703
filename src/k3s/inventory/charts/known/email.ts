import type { ChartEntry } from '../chart-entry.ts';
import { said } from './values.ts';

/** Let's Encrypt refuses addresses of these domains, which are for examples. */
const forExamples = /(?:^|\.)(?:example(?:\.(?:com|net|org))?|invalid|test|localhost)$/i;

/** The address to which Let's Encrypt writes. */
export function emailOf(entry: ChartEntry): string {
  const email = entry.text('email');
  if (email === undefined)
    throw entry.fault(
      "has no email, which Let's Encrypt asks for",
      'Add your address: email: you@your-domain',
    );
  const [, domain] = /^[^\s@]+@([^\s@]+\.[^\s@.]+)$/.exec(email) ?? [];
  if (domain !== undefined && !forExamples.test(domain)) return email;
  throw entry.fault(
    `has ${said(entry, 'email')}, which Let's Encrypt refuses`,
    'Write an address at which you get mail.',
  );
}
