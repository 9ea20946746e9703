/** Ctrl-C or Ctrl-D at a question, before any change. */
export class Interrupted extends Error {
  override readonly name = 'Interrupted';
}
