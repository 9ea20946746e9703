/** The escaped forms in which programs print a string: in JSON, in a URL, quoted for a shell. */
export function formsOf(text: string): string[] {
  const json = JSON.stringify(text).slice(1, -1);
  return [
    text,
    json,
    // Go's encoding/json also escapes <, > and &.
    json.replace(/[<>&]/g, (character) => `\\u00${character.charCodeAt(0).toString(16)}`),
    ...urlForms(text),
    text.replaceAll("'", `'\\''`),
    text.replaceAll(/["\\$`]/g, '\\$&'),
  ];
}

/** URL-encoded by JavaScript's rules and by RFC 3986, with hex digits in either case, and with `+` for a space. */
function urlForms(text: string): string[] {
  // encodeURIComponent throws for half a surrogate pair.
  if (/\p{Surrogate}/u.test(text)) return [];
  const usual = encodeURIComponent(text);
  const strict = usual.replace(/[!'()*]/g, (mark) => `%${mark.charCodeAt(0).toString(16).toUpperCase()}`);
  return [usual, strict, strict.replaceAll('%20', '+')].flatMap((form) => [
    form,
    form.replace(/%../g, (escaped) => escaped.toLowerCase()),
  ]);
}

/** The base64 substrings that a secret produces inside longer encoded data: one for each of the three alignments. */
export function base64Forms(text: string): string[] {
  const forms: string[] = [];
  for (const padding of [0, 1, 2]) {
    const encoded = Buffer.concat([Buffer.alloc(padding), Buffer.from(text)])
      .toString('base64')
      .replace(/=+$/, '');
    const start = padding === 0 ? 0 : padding + 1;
    const certain = encoded.slice(start, encoded.length - 1);
    if (certain.length >= 8) forms.push(certain, certain.replaceAll('+', '-').replaceAll('/', '_'));
  }
  return forms;
}
