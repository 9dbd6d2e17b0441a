package histories

// Mistaken is the function of the observer's event whose Error says what is wrong with the description of the system.
// The rest of such a history may misrepresent what the system has done.
const Mistaken = "mistake"
