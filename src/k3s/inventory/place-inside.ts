import { HostVariables } from '../../ansible/inventory/host-variables.ts';
import type { Place } from '../../core/errors.ts';
import type { Host } from '../../engine/fleet.ts';

/**
 * The place in the inventory of a character in the text of a variable; `undefined` if templates have changed the text, or the variable is
 * no text in a file.
 * @param text the value, or the items of a list with a blank between them
 * @param index in characters from 0
 */
export function placeInside(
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
  const at = head === null ? undefined : aligned(source, written.offset + head[0].length, text, index);
  return at === undefined ? undefined : written.source.place(at);
}

/** Follows a value through its source, which can have quotes, list marks, escapes and other blanks between the same characters. */
function aligned(source: string, from: number, text: string, index: number): number | undefined {
  const isBlank = (character: string | undefined): boolean => character !== undefined && /\s/.test(character);
  let at = from;
  for (let observed = 0; observed < text.length; observed += 1) {
    const desired = text.charAt(observed);
    if (isBlank(desired)) {
      if (observed === index) return at;
      continue;
    }
    while (source.charAt(at) !== desired) {
      if (at >= source.length || !/[\s"'\\[\],-]/.test(source.charAt(at))) return undefined;
      // `\n` and `\t` in double quotes.
      at += /^\\[nt]/.test(source.slice(at, at + 2)) ? 2 : 1;
    }
    // The mark of a list item looks like the first dash of a flag.
    if (desired === '-' && isBlank(source.charAt(at + 1)) && !isBlank(text.charAt(observed + 1))) {
      at += 1;
      while (isBlank(source.charAt(at))) at += 1;
    }
    if (observed === index) return at;
    at += 1;
  }
  return undefined;
}
