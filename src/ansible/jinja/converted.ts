import { Secret } from '../../core/secrets/secret.ts';
import { NOT_LITERAL, parseLiteral } from './literal.ts';
import { toPlain } from './plain.ts';
import { asSecrets } from './secretly.ts';

/** As in Ansible 2.18, rendered text that parses as a list, a dict or a boolean is converted to one. */
export function literalOf(text: string): unknown {
  if (!/^[[{]|^(?:True|False)$/.test(text)) return text;
  const value = parseLiteral(text, { json: true });
  return value === NOT_LITERAL ? text : toPlain(value);
}

/** Like `literalOf`, for text that may be a Secret. */
export function converted(text: string | Secret): unknown {
  if (!(text instanceof Secret)) return literalOf(text);
  const value = literalOf(text.reveal());
  return typeof value === 'string' ? text : asSecrets(value);
}
