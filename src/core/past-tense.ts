const irregular: ReadonlyMap<string, string> = new Map([
  ['begin', 'began'],
  ['bind', 'bound'],
  ['give', 'gave'],
  ['keep', 'kept'],
  ['let', 'let'],
  ['pin', 'pinned'],
  ['put', 'put'],
  ['reset', 'reset'],
  ['set', 'set'],
  ['stop', 'stopped'],
  ['undo', 'undid'],
  ['withdraw', 'withdrew'],
  ['write', 'wrote'],
]);

/** `enable IP forwarding` → `enabled IP forwarding`. Only for fleet's own phrases, which begin with a verb. */
export function pastTense(phrase: string): string {
  return phrase.replace(
    /^[a-z-]+/,
    (verb) => irregular.get(verb) ?? `${verb.replace(/e$/, '').replace(/(?<=[^aeiou])y$/, 'i')}ed`,
  );
}
