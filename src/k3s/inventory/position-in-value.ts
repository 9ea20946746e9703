import { HostVariables } from '../../ansible/inventory/host-variables.ts';
import type { Place } from '../../core/errors.ts';
import type { Host } from '../../engine/fleet.ts';

/**
 * The source position of a character in a variable's value; `undefined` if a template changed the value, or it is not a string in a file.
 * @param text the value, or the items of a list joined with spaces
 * @param index in characters from 0
 */
export function positionInValue(
  host: Pick<Host, 'vars'>,
  name: string,
  text: string,
  index: number,
): Place | undefined {
  if (!(host.vars instanceof HostVariables)) return undefined;
  const raw = host.vars.raw(name);
  if ((Array.isArray(raw) ? raw.join(' ') : raw) !== text) return undefined;
  const written = host.vars.written(name);
  if (written?.source === undefined || written.offset === undefined) return undefined;
  const source = written.source.text;
  // From the name on: `name: value`, `name: |` with the value below, or `name=value` in an INI inventory.
  const head = /^[^\n:=]*[:=][ \t]*(?:[|>][-+\d]*[ \t]*(?:#[^\n]*)?\r?\n)?/.exec(
    source.slice(written.offset),
  );
  const at = head === null ? undefined : sourceOffset(source, written.offset + head[0].length, text, index);
  return at === undefined ? undefined : written.source.place(at);
}

/** Aligns a value with its source, which can have extra quotes, list markers, escapes and whitespace. */
function sourceOffset(source: string, from: number, text: string, index: number): number | undefined {
  const isBlank = (character: string | undefined): boolean => character !== undefined && /\s/.test(character);
  let at = from;
  for (let position = 0; position < text.length; position += 1) {
    const expected = text.charAt(position);
    if (isBlank(expected)) {
      if (position === index) return at;
      continue;
    }
    while (source.charAt(at) !== expected) {
      if (at >= source.length || !/[\s"'\\[\],-]/.test(source.charAt(at))) return undefined;
      // `\n` and `\t` in double quotes.
      at += /^\\[nt]/.test(source.slice(at, at + 2)) ? 2 : 1;
    }
    // A YAML list marker looks like the first dash of a flag.
    if (expected === '-' && isBlank(source.charAt(at + 1)) && !isBlank(text.charAt(position + 1))) {
      at += 1;
      while (isBlank(source.charAt(at))) at += 1;
    }
    if (position === index) return at;
    at += 1;
  }
  return undefined;
}
