/**
 * Makes the names of the rows of a list unique. The list grows at its front, so equal names are numbered from its end,
 * and a row keeps its identity, and with it focus and selection.
 */
export function identities(names: (string | undefined)[]): string[] {
	const seen = new Map<string | undefined, number>();
	return names
		.toReversed()
		.map((name) => {
			seen.set(name, (seen.get(name) ?? 0) + 1);
			return `${seen.get(name)} ${name}`;
		})
		.reverse();
}
