/** Limits for each argument of a call. A value that is referenced several times counts each time. */
export const objectLimits = {
  /** Room for 5,000 hosts with nearly 200 values each. */
  values: 1_000_000,
  /** Of all keys and strings together. */
  characters: 64_000_000,
  stringLength: 16_000_000,
  keyLength: 4_096,
  /** Lists and objects in one variable. Templates handle 60 levels, and may add some. */
  depth: 50,
  /** The entries of a list in an option other than `extraVars`: the hosts of the largest inventory. */
  optionEntries: 100_000,
  optionCharacters: 2_000_000,
} as const;
