// The lines of a text, and their ends.

/** Each line keeps its end, so the lines add up to the text. */
export const lines = (text: string) => text.split(/(?<=\n)/);

export const withoutReturns = (text: string) => text.replaceAll(/\r\n?/g, "\n");

export const withLineEndsOf = (model: string, text: string) => text.replaceAll("\n", model.match(/\r\n?/)?.[0] ?? "\n");
